//! A TCP proxy between two servers, which a test can cut.
//!
//! Like a real broken link, a cut link reports no errors. Data is held back and delivered once the link is repaired.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

pub(crate) struct Proxy {
    pub(crate) port: u16,
    is_cut: Arc<AtomicBool>,
}

impl Proxy {
    pub(crate) fn to(target: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = Self { port: listener.local_addr().unwrap().port(), is_cut: Arc::default() };
        let is_cut = Arc::clone(&proxy.is_cut);
        thread::spawn(move || {
            for near in listener.incoming().flatten().map(Arc::new) {
                let Ok(far) = TcpStream::connect(("127.0.0.1", target)).map(Arc::new) else { continue };
                for (from, to) in [(Arc::clone(&near), Arc::clone(&far)), (far, near)] {
                    let is_cut = Arc::clone(&is_cut);
                    thread::spawn(move || copy(&from, &to, &is_cut));
                }
            }
        });
        proxy
    }

    pub(crate) fn set_cut(&self, is_cut: bool) {
        self.is_cut.store(is_cut, Ordering::Relaxed);
    }
}

fn copy(mut from: &TcpStream, mut to: &TcpStream, is_cut: &AtomicBool) {
    let (_, mut buffer) = (to.set_nodelay(true), vec![0; 1 << 16]);
    while let Ok(count @ 1..) = from.read(&mut buffer) {
        while is_cut.load(Ordering::Relaxed) {
            thread::sleep(Duration::from_millis(10));
        }
        if to.write_all(&buffer[..count]).is_err() {
            break;
        }
    }
    let _ = to.shutdown(Shutdown::Both);
}
