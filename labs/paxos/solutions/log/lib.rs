//! An alternative solution that was written using only the handout, and deviates from the handout where the rules
//! allow. It must receive a full score.

mod acceptor;
mod clerk;

pub use self::acceptor::Acceptor;
pub use self::clerk::Clerk;
