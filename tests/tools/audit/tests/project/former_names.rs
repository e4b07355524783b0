//! Tests that programs that use deprecated names from earlier releases still compile and behave the same.

#![allow(deprecated)]

use tests::adversary::{Kind, Plan, RECIPE_2D, Recipe};

#[test]
fn a_recipe_with_former_names_is_drawn() {
    let recipe = Recipe { bag: &[(Kind::Figure8, 1), (Kind::Lag, 2)], ..RECIPE_2D };
    let plan = Plan::draw(&recipe, 7);
    assert_eq!(plan.episodes.iter().filter(|episode| episode.kind == Kind::Lag).count(), 2);
    assert!(Kind::Figure8.is_delicate() && !Kind::Lag.is_delicate());
}

#[test]
fn a_renamed_struct_is_built_and_matched_under_its_former_name() {
    use tests::check::{Broken, Kind, Violation};
    let made = Broken { is_omission: true, ..Broken::new(Kind::Safety, "Monotone", "a term fell") };
    let Broken { rule, .. } = Violation::new(Kind::Safety, "Monotone", "a term fell").by_omission();
    assert_eq!((made.rule, made.is_omission), (rule, true));
}

#[test]
fn the_variants_of_a_renamed_enum_are_imported_under_its_former_name() {
    use tests::harness::Happening::Takes;
    assert!(matches!(Takes { server: 1 }, tests::harness::ServerEvent::Takes { server: 1 }));
}

#[test]
fn renamed_methods_keep_their_former_names() {
    use labsim::node::Node;
    let _ = (Node::put_clock_forward, labsim::shrink::RunFile::misfit);
    let _ = (labrpc::Arrival::draws, labrpc::ClientEnd::trouble, labrpc::ObservedMessage::leaves);
    let outcome = labsim::simulate(labsim::Config::seed(1), || {
        let node = Node::new("server");
        node.crash();
        node.restart();
        (node.life(), node.is_in_life(0), node.is_in_life(1))
    });
    assert_eq!(outcome.result.unwrap(), (1, false, true));
}
