//! Valid inputs for the targets of fuzzing, and a short seeded run. `.ci/fuzz` makes a long one.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use epaxos_server::storage::record_file::RecordFile;
use fastrand::Rng;
use serde_json::Value;

use crate::images::{attached_recording, random_run};
use epaxos_testkit::faulty_disk::{FaultyDisk, Image, identity};
use epaxos_testkit::size::scaled;
use epaxos_testkit::stored_history::StoredHistory;

#[path = "../support/fuzzing.rs"]
mod targets;

fn piece(kind: u8, body: &[u8]) -> Vec<u8> {
    [&[kind][..], &u16::try_from(body.len()).unwrap().to_le_bytes(), body].concat()
}

fn data_files() -> Vec<Vec<u8>> {
    let input = |seed: u8| {
        let (mut history, disk) =
            (StoredHistory::new(seed.into()), FaultyDisk::new(Image::default()));
        let mut storage = disk.open().unwrap();
        for count in 1..seed {
            history.write(&mut storage).unwrap();
            (count % 7 == 0).then(|| history.checkpoint(&mut storage).unwrap());
        }
        let mut input = vec![seed];
        for (index, medium) in (0..).zip(disk.media()) {
            let file = RecordFile::new(medium).placed(identity(), index);
            let mut at = file.first_position();
            for generation in 0..=seed * 2 {
                while let Some(record) = file.of_generation(generation.into()).read(at).unwrap() {
                    if at == file.first_position() {
                        input.extend(piece(4 + index, &[generation]));
                    }
                    input.extend(piece(index, &record.body));
                    at = record.next;
                }
            }
        }
        input
    };
    (2..22).map(input).collect()
}

/// Returns an input for each tenth state of a recording, with the next messages to its replica.
fn states_in(recording: &str) -> Vec<Vec<u8>> {
    let mut lines = recording.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let replicas = u8::try_from(lines.next().unwrap()["replicas"].as_u64().unwrap()).unwrap();
    let (mut open, mut inputs) = (BTreeMap::<u8, Vec<u8>>::new(), Vec::new());
    for step in lines {
        let Some(packed) = step["state"].as_str().or(step["unseen"].as_str()) else { continue };
        let (version, packed) = packed.split_once(':').unwrap();
        let body =
            miniz_oxide::inflate::decompress_to_vec(&STANDARD.decode(packed).unwrap()).unwrap();
        let id: u8 = step["replica"].as_str().unwrap()[1..].parse().unwrap();
        match ["show", "load"].iter().zip(0..).find(|(event, _)| step["event"] == **event) {
            _ if body.len() > 20_000 => {}
            Some((_, kind)) => {
                let first = [replicas - 3 + u8::from(version == "2"), id];
                inputs.extend(open.insert(id, [&first[..], &piece(kind, &body)].concat()));
            }
            None => open.get_mut(&id).into_iter().for_each(|it| it.extend(piece(2, &body))),
        }
    }
    inputs.into_iter().step_by(10).chain(open.into_values()).collect()
}

fn recorded_states() -> Vec<Vec<u8>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/e2cf38e");
    let names = ["attached.rec", "continued.rec", "busy-1.rec", "busy-2.rec"];
    let released = names.map(|name| fs::read_to_string(folder.join(name)).unwrap());
    let new = (0..8).map(|seed| attached_recording(&random_run(seed), 30, 5));
    released.into_iter().chain(new).flat_map(|recording| states_in(&recording)).collect()
}

fn released(name: &str) -> Vec<u8> {
    fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(name)).unwrap()
}

fn tokens() -> Vec<Vec<u8>> {
    let mut inputs = Vec::new();
    for name in ["a9f99f9/sim-11", "e2cf38e/continued", "dc0d39c4/continued", "dc0d39c4/members"] {
        let text = String::from_utf8(released(&format!("{name}.rec"))).unwrap();
        let start: String = text.split_inclusive('\n').take(16).collect();
        inputs
            .push([&[0][..], &miniz_oxide::deflate::compress_to_vec(start.as_bytes(), 9)].concat());
        inputs.push([&[1], start.as_bytes()].concat());
        let steps = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        for step in steps.filter(|it| it["event"] == "load" && it["replica"] == "R0").take(1) {
            let (version, packed) = step["state"].as_str().unwrap().split_once(':').unwrap();
            inputs.push(
                [vec![2 + u8::from(version == "2")], STANDARD.decode(packed).unwrap()].concat(),
            );
        }
    }
    inputs
}

fn backups() -> Vec<Vec<u8>> {
    let file = released("next/store.backup");
    // Each block has a checksum of four bytes.
    let (mut input, mut rest) = ([vec![1], piece(0, &file[22..54])].concat(), &file[58..]);
    while let Some((length, _)) = rest.split_first_chunk() {
        let end = 8 + u32::from_le_bytes(*length) as usize;
        input.extend(piece(0, &rest[8..end]));
        rest = &rest[end + 4..];
    }
    vec![input, [vec![0], file].concat()]
}

fn histories() -> Vec<Vec<u8>> {
    let inputs = [
        r#"; a title
        [#op{:process 0, :type :invoke, :f :write, :value [1 #{"a\u0041" \b 5.0M}]} #_(x)
         {:process :nemesis :type :info :f :kill} {:process 0 :type :ok :f :write :value [1 7N]}]"#,
        r#"[{"process":0,"type":"invoke","f":"cas","value":["a",[1,2]]},{"process":0,"type":"fail","f":"cas"}]"#,
        "# a title\nINFO jepsen.util - 0\t:invoke\t:read\tnil\nINFO jepsen.util - 0\t:ok\t:read\t##Inf",
    ];
    inputs.map(Vec::from).into()
}

/// Returns an input with a few changed bytes.
fn changed(inputs: &[Vec<u8>], rng: &mut Rng) -> Vec<u8> {
    let mut input = inputs[rng.usize(..inputs.len())].clone();
    for _ in 0..rng.u8(1..4) {
        let at = rng.usize(..input.len());
        input[at] = [rng.u8(..), rng.u8(..4), input[at].wrapping_add(1)][rng.usize(..3)];
    }
    input
}

#[test]
fn scaled_changed_data_files_cause_no_panic() {
    let (inputs, mut rng) = (data_files(), Rng::with_seed(0));
    assert!(inputs.iter().all(|input| targets::data_files(input)));
    let valid =
        (0..scaled(1000)).filter(|_| targets::data_files(&changed(&inputs, &mut rng))).count();
    assert!((scaled(50)..scaled(950)).contains(&valid), "{valid} inputs are valid");
}

#[test]
fn scaled_changed_tokens_backups_and_histories_cause_no_panic() {
    let mut rng = Rng::with_seed(0);
    let mut run = |inputs: Vec<Vec<u8>>, target: fn(&[u8]) -> bool| {
        assert!(inputs.iter().all(|input| target(input)));
        let valid = (0..scaled(300)).filter(|_| target(&changed(&inputs, &mut rng))).count();
        assert!((scaled(10)..scaled(290)).contains(&valid), "{valid} inputs are valid");
    };
    run(tokens(), |input| targets::tokens(input) > 0);
    run(backups(), targets::backups);
    run(histories(), targets::histories);
}

#[test]
#[ignore = "long"]
fn long_changed_states_cause_no_panic() {
    let (inputs, mut rng) = (recorded_states(), Rng::with_seed(0));
    assert!(inputs.iter().all(|input| targets::recorded_states(input) > 0));
    let valid =
        (0..1000).filter(|_| targets::recorded_states(&changed(&inputs, &mut rng)) > 0).count();
    assert!((50..950).contains(&valid), "{valid} inputs are valid");
}

#[test]
#[ignore = "writes the first inputs for .ci/fuzz"]
fn write_corpus() {
    let corpus = std::env::var("CORPUS").unwrap();
    for (target, inputs) in [
        ("data-files", data_files()),
        ("recorded-states", recorded_states()),
        ("tokens", tokens()),
        ("backups", backups()),
        ("histories", histories()),
    ] {
        let folder = Path::new(&corpus).join(target);
        fs::create_dir_all(&folder).unwrap();
        for (number, input) in inputs.iter().enumerate() {
            fs::write(folder.join(number.to_string()), input).unwrap();
        }
    }
}
