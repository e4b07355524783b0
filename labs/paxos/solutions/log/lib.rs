//! A second store, which was written from the handout alone, and differs from it where the rules allow that. The tests
//! must give it all points.

mod acceptor;
mod clerk;

pub use self::acceptor::Acceptor;
pub use self::clerk::Clerk;
