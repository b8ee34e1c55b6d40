<?php

declare(strict_types=1);

/** Call this from a migration. */
function create_onceward_log(PDO $db): void
{
    $db->exec("CREATE TABLE onceward_log (
        id INTEGER PRIMARY KEY AUTOINCREMENT,
        created_at_ms INTEGER DEFAULT (CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)),
        dedup_key TEXT, kind TEXT, recipient TEXT, payload TEXT, action TEXT, not_before_ms INTEGER,
        expires_at_ms INTEGER, class TEXT
    )");
}

/** Inserts a message, or a row with an action. Give each advertisement `class: 'ADVERTISING'`. */
function onceward_log(
    PDO $db,
    string $key,
    ?string $kind = null,
    ?string $recipient = null,
    ?array $payload = null,
    ?string $action = null,
    DateTimeInterface|int|null $notBeforeMs = null,
    DateTimeInterface|int|null $expiresAtMs = null,
    ?string $class = null,
): void {
    $milliseconds = fn ($time) => $time instanceof DateTimeInterface ? (int) $time->format('Uv') : $time;
    $json = $payload === null ? null : json_encode($payload, JSON_THROW_ON_ERROR);
    $db->prepare('INSERT INTO onceward_log (dedup_key, kind, recipient, payload, action, not_before_ms, expires_at_ms, class)
                  VALUES (?, ?, ?, ?, ?, ?, ?, ?)')
        ->execute([$key, $kind, $recipient, $json, $action, $milliseconds($notBeforeMs), $milliseconds($expiresAtMs), $class]);
}
