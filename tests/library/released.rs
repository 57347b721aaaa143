//! The library opens the files of each release. `tests/program/released.rs` opens them with the program.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fmt, fs};

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::branch_format::recording;
use epaxos_core::timeline::opened_run::OpenedRun;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::events::encoding::{encode, try_decode};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::query::Query;
use epaxos_observe::text::former_names::{Named, former_wording};
use epaxos_protocol::rules::Rules;
use epaxos_protocol::util::thresholds::Threshold;
use epaxos_screens::command::keys::names;
use epaxos_screens::model::context::LessonProgress;
use epaxos_screens::{Wins, key_bindings};
use epaxos_tui::tools::simulate::SimulationSearch;
use epaxos_tui::tui::state_folder::StateFolder;
use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};

/// The tests that `export rust` wrote in these releases.
#[path = "../released/e2cf38e/exported_test.rs"]
mod exported_e2cf38e;

#[path = "../released/e264324a/exported_test.rs"]
mod exported_e264324a;

#[path = "../released/f37f785b/exported_test.rs"]
mod exported_f37f785b;

/// The releases with links and a web page, oldest first.
const WITH_PAGE: [&str; 6] =
    ["2ea6b9e4", "51a4c922", "150a180c", "db6a8805", "e264324a", "f37f785b"];

/// Those of them that store wins.
const WITH_WINS: &[&str] = WITH_PAGE.split_at(2).1;

fn folder() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released"))
}

fn read(name: &str) -> String {
    fs::read_to_string(folder().join(name)).unwrap()
}

/// The first release has written each `.lines` file: the trace of the recording beside it.
#[test]
fn recordings_of_the_first_release_have_the_effects_that_they_had() {
    for name in ["sim-11", "lagging", "restarts"] {
        let mut recorded = Recorded::read(read(&format!("a9f99f9/{name}.rec"))).unwrap();
        let end = recorded.run_tree.at(BranchId::MAIN, u64::MAX).unwrap();
        let lines = end.view().log.iter().flat_map(|entry| TraceLine::of(entry, 0));
        let lines = lines.map(|line| {
            let line = former_wording(&line.to_string());
            // A progress report has gained this field.
            let added = line.find(" decided=").zip(line.find(" ["));
            added.map_or(line.clone(), |(start, end)| format!("{}{}", &line[..start], &line[end..]))
        });
        let expected = read(&format!("a9f99f9/{name}.lines"));
        assert_eq!(lines.collect::<Vec<_>>(), expected.lines().collect::<Vec<_>>(), "{name}");

        // A new recording of this run keeps its rules, and has digests.
        let mut again =
            Recorded::read(recording(&recorded.run_tree, BranchId::MAIN).unwrap()).unwrap();
        assert_eq!(again.run_tree.config(), recorded.run_tree.config());
        assert!(again.has_comparable_digests && !recorded.has_comparable_digests);
        assert_eq!(again.verify(), Ok(()));
    }
}

#[test]
fn an_impossible_step_of_the_first_release_is_reported() {
    let changed = read("a9f99f9/conflict.rec").replacen(r#""R0-1""#, r#""R0-9""#, 1);
    let error = Recorded::read(changed).unwrap().verify().unwrap_err().to_string();
    assert!(error.starts_with("#1 is not possible"), "{error}");
}

#[test]
fn a_file_of_a_later_release_is_named_as_such() {
    let later = read("e2cf38e/conflict.rec").replacen('}', r#","epochs":true}"#, 1);
    let error = Recorded::read(later).unwrap_err().to_string();
    assert!(error.contains("\"epochs\"; a later release may have written"), "{error}");
    let later = read("e2cf38e/attached.rec").replace("e034f277:", "3:");
    let damage = Recorded::read(later).unwrap().damage.unwrap().reason;
    assert_eq!(damage, "the state has version \"3\", and this program reads versions up to 2");
}

#[test]
fn a_released_state_folder_opens() {
    let state = StateFolder { path: folder().join("e2cf38e/state"), saved_runs: 10 };
    assert!(state.load().unwrap().history.contains(&"put x 1".to_owned()));
    let saved: SavedRun = serde_json::from_slice(&fs::read(&state.runs()[0]).unwrap()).unwrap();
    let (tree, bookmarks) = saved.restore().unwrap();
    assert_eq!((tree.iter().count(), bookmarks.len()), (2, 1));
}

#[test]
fn a_saved_run_of_inputs_opens_and_names_its_damage() {
    let state = StateFolder { path: folder().join("next/state"), saved_runs: 10 };
    let text = fs::read_to_string(&state.runs()[0]).unwrap();
    let restore = |text: &str| serde_json::from_str::<SavedRun>(text).unwrap().restore();
    let (mut tree, bookmarks) = restore(&text).unwrap();
    let (branch, at) = bookmarks["here"];
    assert_eq!((tree.main().len(), tree.at(branch, at).unwrap().view().log.len()), (10, 15));
    let with_step = |step: &str| restore(&text.replacen("},[", &format!("}},{step},["), 1));
    assert!(with_step("[0,200,0,0]").unwrap_err().contains("R200"));
    let error = with_step("[0,8,0,0]").unwrap().0.at(BranchId::MAIN, u64::MAX).unwrap_err();
    assert!(error.to_string().starts_with("#1 cannot be replayed"), "{error}");
}

/// These runs have states, unseen messages and membership changes.
#[test]
#[ignore = "long"]
fn long_every_kind_of_step_survives_saving() {
    for name in ["attached", "continued", "members", "sim-17", "sim-changes"] {
        let tree = Recorded::read(read(&format!("150a180c/{name}.rec"))).unwrap().run_tree;
        let file = serde_json::to_vec(&SavedRun::new(&tree, &BTreeMap::new()).unwrap()).unwrap();
        let (restored, _) = serde_json::from_slice::<SavedRun>(&file).unwrap().restore().unwrap();
        assert_eq!(
            recording(&restored, BranchId::MAIN),
            recording(&tree, BranchId::MAIN),
            "{name}"
        );
    }
}

#[test]
fn a_released_link_opens_at_its_step() {
    for release in WITH_PAGE {
        let link = read(&format!("{release}/link.txt"));
        let run = OpenedRun::read("the link", link.as_bytes()).unwrap();
        assert_eq!(run.problems, [""; 0]);
        assert_eq!(run.recorded.run_tree.main().len(), 23);
        assert_eq!(run.at, 23);
    }
}

#[test]
fn a_short_link_opens_at_its_step() {
    let run = OpenedRun::read("the link", read("next/stale-read.link").as_bytes()).unwrap();
    assert_eq!(run.problems, [""; 0]);
    assert_eq!(run.recorded.run_tree.main().len(), 6);
    assert_eq!(run.at, 6);
}

/// `crates/web/tests/page_test.py` continues this lesson in a browser.
#[test]
fn the_progress_that_a_browser_has_stored_is_read_whole() {
    let stored_by = |release: &str| -> BTreeMap<String, LessonProgress> {
        let storage: BTreeMap<String, String> =
            serde_json::from_str(&read(&format!("{release}/local-storage.json"))).unwrap();
        serde_json::from_str(&storage["epaxos-tui progress /site/"]).unwrap()
    };
    for release in WITH_PAGE {
        let progress = &stored_by(release)["The fast path"];
        assert_eq!(progress.page, 1);
        assert_eq!(progress.answers, [(1, 1)].into());
        assert_eq!(progress.answer_texts, [(1, "three".to_owned())].into());
    }
    assert_eq!(stored_by("51a4c922")["Challenge: Four deliveries"].score, Some(4));
}

#[test]
fn the_wins_that_a_browser_has_stored_are_read_whole() {
    for release in WITH_WINS {
        let storage: BTreeMap<String, String> =
            serde_json::from_str(&read(&format!("{release}/local-storage.json"))).unwrap();
        let wins: Wins = serde_json::from_str(&storage["epaxos-tui wins /site/"]).unwrap();
        let handed_in = read(&format!("{release}/homework/page.txt"));
        assert_eq!(wins.to_string().trim(), handed_in.replace("https://example.org/", "").trim());
    }
}

#[test]
fn the_progress_that_a_terminal_has_stored_is_read_whole() {
    for release in WITH_WINS {
        let state = StateFolder { path: folder().join(release), saved_runs: 0 };
        let lessons = state.load().unwrap().lessons;
        assert_eq!(lessons["A cycle, and the order of execution"].answers, [(0, 0)].into());
        assert_eq!(lessons["Challenge: Two writes, both fast"].score, Some(13));
    }
}

#[test]
fn a_released_run_of_inputs_has_its_steps_its_bookmark_and_its_branch() {
    for file in [
        "db6a8805/saved-runs/run-00001799025883428027.json",
        "e264324a/saved-runs/run-00001799146290193806-piped.json",
        "f37f785b/saved-runs/run-00001799502604333515-piped.json",
    ] {
        let (mut tree, bookmarks) =
            serde_json::from_str::<SavedRun>(&read(file)).unwrap().restore().unwrap();
        assert_eq!(bookmarks["first"], (BranchId::MAIN, 9));
        let branches: Vec<_> = tree.iter().map(|(id, branch)| (id, branch.len())).collect();
        assert_eq!(branches.iter().map(|(_, steps)| *steps).collect::<Vec<_>>(), [18, 6]);
        for (branch, steps) in branches {
            assert_eq!(tree.at(branch, steps).unwrap().view().log.len(), steps);
        }
    }
}

#[test]
fn a_released_named_run_has_its_steps_and_its_chapters() {
    for file in ["f37f785b/talk.json", "f37f785b/named-state/kept/talk.json"] {
        let saved: SavedRun = serde_json::from_str(&read(file)).unwrap();
        let (mut tree, bookmarks) = saved.restore().unwrap();
        let chapters: Vec<_> = bookmarks.iter().map(|(name, (_, at))| (&**name, *at)).collect();
        assert_eq!(chapters, [("one", 0), ("two", 9)]);
        assert_eq!(tree.at(BranchId::MAIN, u64::MAX).unwrap().view().log.len(), 31);
    }
}

#[test]
fn each_former_name_means_the_present_one() {
    for (former, present) in Named::KeyCommand.renamed() {
        let keys = |name| {
            let keys = key_bindings().with_file(&format!("normal F12 {name}"));
            keys.map(|keys| keys.to_string()).map_err(|error| error.to_string())
        };
        assert_eq!(keys(former), keys(present));
        assert!(names::parse(present).is_some() && names::parse(former).is_none());
    }
    for (former, present) in Named::Event.renamed() {
        let term = |name| Query::checked([format!("event={name}")]).unwrap();
        assert_eq!(term(former), term(present));
    }
    for (former, present) in [
        ("recover R1", "restart R1"),
        ("hold kind=Gone", "hold kind=Truncated"),
        ("break kind=gone", "break kind=truncated"),
    ] {
        assert_eq!(ScriptCommand::parse(former), ScriptCommand::parse(present));
        assert!(ScriptCommand::parse(former).is_ok());
    }
    assert_eq!(ScriptCommand::explain("recover"), ScriptCommand::explain("restart"));
    assert!(ScriptCommand::list().iter().all(|(name, _)| name != "recover"), "it is not offered");
}

/// All texts in an encoded value, which include the names of its fields and variants.
#[derive(Default)]
pub struct Texts(pub BTreeSet<String>);

impl<'de> Deserialize<'de> for Texts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self::default())
    }
}

impl<'de> Visitor<'de> for Texts {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self, E> {
        Ok(Self([text.to_owned()].into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Self, A::Error> {
        while let Some(Self(texts)) = items.next_element()? {
            self.0.extend(texts);
        }
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((Self(key), Self(value))) = map.next_entry()? {
            self.0.extend(key.into_iter().chain(value));
        }
        Ok(self)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bytes<E: Error>(self, _: &[u8]) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_unit<E: Error>(self) -> Result<Self, E> {
        Ok(self)
    }
}

/// A monitor and a replica of different releases exchange such events.
#[test]
fn encoded_events_keep_their_names() {
    let stored = fs::read(folder().join("next/events.msgpack")).unwrap();
    let events: Vec<ClusterEvent> = try_decode(&stored).unwrap();
    let [Texts(then), Texts(now)] = [stored, encode(&events)].map(|it| try_decode(&it).unwrap());
    assert!(then.len() > 250, "the sample has only {} names", then.len());
    assert_eq!(then.difference(&now).next(), None, "a field has lost its name");
}

#[test]
fn the_first_line_chooses_the_rules() {
    let safe = read("e2cf38e/truncation.rec").replacen('}', r#","safe_forgetting":true}"#, 1);
    assert!(Recorded::read(safe).unwrap().verify().is_err(), "the rules make no difference");
    for rules in [&Rules::STANDARD, &Rules::UNSAFE_FORGETTING] {
        let search = SimulationSearch { rules, ..SimulationSearch::new(0..1, Some(3)) };
        let recorded = Recorded::read(search.recording(0).unwrap()).unwrap();
        let options = &recorded.run_tree.config().options;
        assert_eq!(options.rules, rules);
        let mut drawn = search.plan(0).config.options.thresholds;
        let writes = Threshold::RememberedWrites;
        drawn.set(writes, writes.default_value()).unwrap();
        assert_eq!(options.thresholds, drawn);
    }
}
