//! The program.

fn main() -> std::process::ExitCode {
    onceward::main()
}
