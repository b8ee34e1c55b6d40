-- A shop that knows nothing of Onceward. Valid in MariaDB, PostgreSQL and SQLite.
CREATE TABLE orders (
  id         INTEGER PRIMARY KEY,
  name       VARCHAR(40),
  phone      VARCHAR(20),
  tracking   VARCHAR(20),
  ordered_at TIMESTAMP DEFAULT CURRENT_TIMESTAMP,
  shipped_at TIMESTAMP NULL
);
CREATE TABLE visits (name VARCHAR(40), phone VARCHAR(20), starts_at TIMESTAMP NULL, status VARCHAR(10));

INSERT INTO orders (id, name, phone, tracking, shipped_at) VALUES
  (1, '김하늘', '010-2000-0001', 'A"1', CURRENT_TIMESTAMP),
  (2, '이바다', '010-2000-0002', NULL, NULL),
  (3, '박구름', '010-2000-0003', 'A3', '2020-01-01 00:00:00'),
  (4, '최나무', NULL, 'A4', CURRENT_TIMESTAMP);
