<?php

// The commands of followed.rs and followed_load.rs, for PDO.

declare(strict_types=1);

require __DIR__ . '/pdo.php';

const CONTENT = ['K', '01000000001', ['text' => "It's 100% 준비"]];

function connect(): PDO
{
    return new PDO('sqlite:app.db');
}

function scenario(PDO $db, string $prefix): void
{
    $db->beginTransaction();
    onceward_log($db, 'rolled back', ...CONTENT);
    $db->rollBack();
    foreach (['sent', 'sent', 'later', 'moved', 'cancelled'] as $key) {
        onceward_log($db, $prefix . $key, ...CONTENT, notBeforeMs: $key === 'sent' ? null : new DateTimeImmutable('2099-01-01 Asia/Seoul'));
    }
    $start = new DateTimeImmutable('2099-01-01 Asia/Seoul');
    onceward_log($db, "{$prefix}offer", ...CONTENT, notBeforeMs: $start, expiresAtMs: $start->modify('+1 day'), class: 'ADVERTISING');
    onceward_log($db, "{$prefix}moved", action: 'reschedule', notBeforeMs: time() * 1000);
    onceward_log($db, "{$prefix}cancelled", action: 'cancel');
}

/** One request, with a connection of its own. */
function place_order(): void
{
    $db = connect();
    $db->beginTransaction();
    $number = $db->query('SELECT count(*) FROM orders')->fetchColumn();
    usleep(2000);
    $db->prepare('INSERT INTO orders (number) VALUES (?)')->execute([$number]);
    onceward_log($db, "order-$number", ...CONTENT);
    $db->commit();
}

function load(int $transactions): void
{
    echo "ready\n";
    stream_get_contents(STDIN);
    for (; $transactions > 0; $transactions--) {
        try {
            place_order();
        } catch (PDOException $error) {
            echo $error->getMessage(), "\n";
        }
    }
}

match ($argv[1]) {
    'migrate' => create_onceward_log(connect()),
    'alter' => connect()->exec('ALTER TABLE onceward_log ADD COLUMN priority INTEGER'),
    'scenario' => scenario(connect(), $argv[2]),
    'load' => load((int) $argv[2]),
};
