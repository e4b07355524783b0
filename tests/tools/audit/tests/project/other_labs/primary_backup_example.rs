//! A sample non-Raft lab with two groups and a custom finding code. Its primary acknowledges an unreplicated write.

use labrpc::{ObservedMessage, Service};
use labsim::time::Duration;
use testbed::{Clients, CodeDefinition, Fault, FaultRule, Finding, Leg, Messages, Testbed};
use tests::suites::{LabTest, Setup};

use super::ticket_server_example;

const EARLY_ANSWER: CodeDefinition = CodeDefinition::safety("early-answer", "Linearizable", "A write may get lost.");

pub(crate) const LOST_COPY: LabTest =
    LabTest { name: "lost_copy_0a", setup: Setup::TESTBED, body: |lab| lost_copy(lab), ..ticket_server_example::TEST };

fn lost_copy(testbed: &Testbed) {
    let mut uncopied = None;
    testbed.watch_messages(move |message| check_message(&mut uncopied, message));
    let backup = testbed.group("backup", 1, |_| Service::new().method("Copy", |_: u64| ()));
    testbed.group("primary", 1, |host| {
        let backup = host.ends("backup").remove(0);
        Service::new().method("Write", move |value: u64| _ = backup.call::<u64, ()>("Copy", &value))
    });
    backup.restart_all(); // An irrelevant fault, which shrinking must remove.
    testbed.inject(FaultRule::on(Messages::requests().server(backup.node(0))).once().then(Fault::Lose));
    let clients = Clients::new(testbed);
    let client = clients.add().spawn(|client| {
        let primary = client.host().ends("primary").remove(0);
        client.call("write(7)", || primary.call::<u64, ()>("Write", &7).is_ok());
    });
    clients.finish(client, Duration::from_secs(20), EARLY_ANSWER);
}

/// Returns a finding if the primary answers too early. `uncopied` is the time of the write that awaits the backup.
fn check_message(uncopied: &mut Option<Duration>, message: &ObservedMessage<'_>) -> Option<Finding> {
    let server = message.server.name();
    match (message.method, Leg::leaving(message)?) {
        ("Write", Leg::Request) => *uncopied = Some(testbed::narrate(|| format!("C0 asks {server} to write"))),
        ("Copy", Leg::Reply) => *uncopied = None,
        ("Write", _) => {
            let evidence = [(*uncopied)?, testbed::narrate(|| format!("{server} confirms the write"))];
            return Some(EARLY_ANSWER.finding(format!("{server} answers before the backup")).evidence(evidence));
        }
        _ => {}
    }
    None
}
