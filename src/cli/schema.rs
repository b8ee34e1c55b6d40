//! `schema`: prints SQL, and needs no settings.

use onceward_client::TableName;

use super::print;

#[derive(clap::Args)]
pub(super) struct Args {
    /// Print the schema of a shared PostgreSQL outbox instead
    #[arg(long)]
    postgres: bool,
    /// Print only the tables of an outbox in an application's database, for its migrations and
    /// tests
    #[arg(long)]
    outbox: bool,
    /// Print only the table onceward_log, which an application creates for `source add --follow`
    #[arg(long, conflicts_with_all = ["postgres", "outbox"])]
    follow: bool,
    /// Name of the outbox table in SQLite, as given to `source add` [default: outbox]
    #[arg(
        long,
        value_name = "NAME",
        requires = "outbox",
        conflicts_with = "postgres"
    )]
    table: Option<TableName>,
}

pub(super) fn run(args: Args) {
    if args.postgres {
        print::document(include_str!("../../schema.postgres.sql"));
    } else if args.follow {
        print::document(include_str!("../../schema.follow.sql"));
    } else if args.outbox {
        print::document(&args.table.unwrap_or_default().schema());
    } else {
        print::document(include_str!("../../schema.sql"));
    }
}
