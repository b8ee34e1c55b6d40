//! Runs unnamed statements. Nothing prepares them, so the server must be told the type of each
//! parameter, which follows from its Rust type.

use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error, Row};

/// The types that a parameter can have. No Rust type fits two of them.
const TYPES: [Type; 6] = [
    Type::TEXT,
    Type::INT8,
    Type::INT4,
    Type::BOOL,
    Type::TEXT_ARRAY,
    Type::INT8_ARRAY,
];

pub(super) type Values<'a> = &'a [&'a dyn Parameter];

pub(super) trait Parameter {
    fn with_type(&self) -> (&(dyn ToSql + Sync), Type);
}

impl<T: ToSql + Sync> Parameter for T {
    fn with_type(&self) -> (&(dyn ToSql + Sync), Type) {
        let fitting = TYPES.into_iter().find(T::accepts);
        (self, fitting.expect("its type is among TYPES"))
    }
}

fn with_types<'a>(values: Values<'a>) -> Vec<(&'a (dyn ToSql + Sync), Type)> {
    values.iter().copied().map(Parameter::with_type).collect()
}

pub(super) async fn execute(client: &Client, sql: &str, values: Values<'_>) -> Result<u64, Error> {
    client.execute_typed(sql, &with_types(values)).await
}

pub(super) async fn query(
    client: &Client,
    sql: &str,
    values: Values<'_>,
) -> Result<Vec<Row>, Error> {
    client.query_typed(sql, &with_types(values)).await
}

pub(super) async fn query_one(
    client: &Client,
    sql: &str,
    values: Values<'_>,
) -> Result<Row, Error> {
    client.query_typed_one(sql, &with_types(values)).await
}

pub(super) async fn query_opt(
    client: &Client,
    sql: &str,
    values: Values<'_>,
) -> Result<Option<Row>, Error> {
    client.query_typed_opt(sql, &with_types(values)).await
}
