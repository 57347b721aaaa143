//! Replays a recorded run, and compares the instances and stores of all replicas at its end.

use epaxos_tui::control::cluster::Cluster;
use epaxos_tui::timeline::branch_format::known;
use epaxos_tui::timeline::reader::Recorded;
use epaxos_tui::timeline::tree::BranchId;

#[test]
fn the_replay_ends_in_the_recorded_state() {
    let mut recorded = Recorded::read(RECORDING).expect("a recording");
    assert_eq!(recorded.damage, None);
    assert_eq!(recorded.verify(), Ok(()));
    let end = recorded.run_tree.at(BranchId::MAIN, u64::MAX).expect("the steps are possible");
    assert_eq!(known(end.view()), END);
}

/// The instances and the store of each replica at the end.
const END: [&str; 9] = [
    "R0 R0.0 executed seq=1 deps={} put x 0",
    "R0 R2.0 executed seq=2 deps={R0.0} put x 2",
    "R0 x = 2",
    "R1 R0.0 executed seq=1 deps={} put x 0",
    "R1 R2.0 executed seq=2 deps={R0.0} put x 2",
    "R1 x = 2",
    "R2 R0.0 executed seq=1 deps={} put x 0",
    "R2 R2.0 executed seq=2 deps={R0.0} put x 2",
    "R2 x = 2",
];

/// The recording: see docs/reference/formats.md.
const RECORDING: &str = r#"{"epaxos_recording":1,"replicas":3,"thrifty":true,"batch":false,"reply_on":"execute","seed":0,"fast_path_us":50000,"resend_us":300000,"resend_max_us":5000000,"recover_us":3000000,"gossip_every":2000,"retain":1024,"max_lag":500000,"gossip_bytes":4194304,"retain_bytes":4194304,"max_lag_bytes":134217728,"ask_us":300000,"safe_forgetting":true}
{"n":0,"t_us":0,"replica":"R0","event":"propose","commands":[{"client":"script","number":1,"op":"put","key":"x","value":"0"}],"digest":"419844401acf4525"}
{"n":1,"t_us":0,"replica":"R2","event":"propose","commands":[{"client":"script","number":2,"op":"put","key":"x","value":"2"}],"digest":"e6308cefcf50b91c"}
{"n":2,"t_us":0,"replica":"R1","event":"deliver","message":"R0-0","digest":"6d151ce2e93a46c0"}
{"n":3,"t_us":0,"replica":"R0","event":"deliver","message":"R1-0","gates":[],"digest":"5636bdf901492d9a"}
{"n":4,"t_us":0,"replica":"R1","event":"deliver","message":"R0-1","digest":"6ffaadd66ac34410"}
{"n":5,"t_us":0,"replica":"R2","event":"deliver","message":"R0-2","digest":"daaa3bcb7d82afee"}
{"n":6,"t_us":0,"replica":"R0","event":"deliver","message":"R2-0","digest":"038240567632a223"}
{"n":7,"t_us":0,"replica":"R2","event":"deliver","message":"R0-3","digest":"9a157aa067e237a5"}
{"n":8,"t_us":0,"replica":"R0","event":"deliver","message":"R2-1","digest":"f6b68b0fde6bb35c"}
{"n":9,"t_us":0,"replica":"R2","event":"deliver","message":"R0-4","digest":"a536f231e1c094ea"}
{"n":10,"t_us":0,"replica":"R0","event":"deliver","message":"R2-2","digest":"d1e79e4694080f1e"}
{"n":11,"t_us":0,"replica":"R1","event":"deliver","message":"R2-3","digest":"ede98f2967ed4448"}
{"end":12}
"#;
