//! Recordings of a release replay under the rules with which they were made.

use std::fs;
use std::path::Path;

use epaxos_tui::epaxos::rules::Rules;
use epaxos_tui::epaxos::thresholds::Threshold;
use epaxos_tui::timeline::reader::Recorded;
use epaxos_tui::tools::simulate::SimulationSearch;

fn read(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/e2cf38e");
    fs::read_to_string(folder.join(name)).unwrap()
}

#[test]
fn released_recordings_replay_whole() {
    let recordings = [
        ("attached.rec", 19),
        ("continued.rec", 506),
        ("sim-12.rec", 364),
        ("truncation.rec", 968),
    ];
    for (name, steps) in recordings {
        let mut recorded = Recorded::read(read(name)).unwrap();
        assert_eq!((&recorded.damage, recorded.digests.len()), (&None, steps), "{name}");
        assert_eq!(recorded.verify(), Ok(()), "{name}");
    }
}

#[test]
fn the_first_line_chooses_the_rules() {
    let safe = read("truncation.rec").replacen('}', r#","safe_forgetting":true}"#, 1);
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
