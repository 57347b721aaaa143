//! The picture of the dependencies of an instance, as the second release has offered it to programs.

#![expect(deprecated, reason = "released items keep working")]

use epaxos_protocol::id::{InstanceId, ReplicaId};
use epaxos_screens::context::neighbourhood::Neighbourhood;
use epaxos_screens::draw::{dependencies, plain};

use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;

#[test]
fn mutually_dependent_instances_are_drawn_as_a_component() {
    let cluster = ScriptedCluster::conflict();
    let mut picture = Neighbourhood::default();
    let selected = InstanceId::new(ReplicaId(0), 0);
    picture.update(cluster.view(), Some(selected), None);
    let text = picture.lines.join("\n");
    assert!(text.contains("R0.0") && text.contains("R4.0"), "{text}");
    assert!(text.contains("cycle of 2"), "{text}");
    let sentences = picture.text_lines();
    assert!(sentences.contains(&"[R0.0 put x 1] depends on R4.0".to_owned()), "{sentences:?}");
    let text =
        plain(&dependencies::picture(&User::conflict((120, 40)).app.context, selected, 70, 14));
    assert!(text.starts_with("Dependencies at R0") && text.contains("R4.0 put x 2"), "{text}");
}

#[test]
fn an_instance_without_dependencies_has_no_picture() {
    let cluster = ScriptedCluster::after(&["put x 1", "settle"]);
    let mut picture = Neighbourhood::default();
    picture.update(cluster.view(), Some(InstanceId::new(ReplicaId(0), 0)), None);
    assert_eq!(picture.lines, Vec::<String>::new());
}

#[test]
fn the_picture_of_many_dependencies_is_truncated() {
    let cluster = ScriptedCluster::after(&["burst 200 conflict=100", "settle"]);
    let mut picture = Neighbourhood::default();
    picture.update(cluster.view(), Some(InstanceId::new(ReplicaId(2), 30)), None);
    let instances = picture.lines.iter().map(|line| line.matches("put hot").count()).sum::<usize>();
    assert!((2..=25).contains(&instances), "{instances}");
    assert!(picture.is_truncated());
}
