//! `schema`: prints SQL, and needs no settings.

use onceward_client::TableName;

use super::print;

#[derive(clap::Args)]
pub struct Args {
    /// Print the schema of a shared PostgreSQL outbox instead
    #[arg(long)]
    postgres: bool,
    /// Print only the tables for an application's database, for its migrations and tests
    #[arg(long)]
    outbox: bool,
    /// Name of the outbox table in SQLite, as given to `source add` [default: outbox]
    #[arg(long, value_name = "NAME", requires = "outbox", conflicts_with = "postgres")]
    table: Option<TableName>,
}

pub fn run(args: Args) {
    if args.postgres {
        print::document(include_str!("../../schema.postgres.sql"));
    } else if args.outbox {
        print::document(&args.table.unwrap_or_default().schema());
    } else {
        print::document(include_str!("../../schema.sql"));
    }
}
