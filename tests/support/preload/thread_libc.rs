//! A preloaded library that gives its process a second thread, as a JVM has.

extern "C" fn start() {
    std::thread::spawn(|| {
        loop {
            std::thread::park();
        }
    });
}

#[used]
#[unsafe(link_section = ".init_array")]
static START: extern "C" fn() = start;
