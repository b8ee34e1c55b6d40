# frozen_string_literal: true

require 'active_support/time'
require 'json'

# Onceward for ActiveRecord with SQLite. Call these methods inside a transaction.
#
# This is not a model: the column `class` would replace Object#class, and after a repeated insert, which a trigger skips,
# `create` would return the id of the previous insert.
module Outbox
  # Queues a message once per key, and returns its id.
  def self.enqueue(key, kind, recipient, text, at: nil)
    run('INSERT INTO outbox (dedup_key, kind, recipient, payload, not_before_ms) VALUES (?, ?, ?, ?, ?)',
        key, kind, recipient, { text: text }.to_json, at && milliseconds(at))
    run('SELECT message_id FROM outbox WHERE dedup_key = ?', key).rows.fetch(0).fetch(0)
  end

  def self.cancel(key)
    run("INSERT INTO outbox_request (dedup_key, action) VALUES (?, 'cancel')", key)
  end

  def self.reschedule(key, at)
    run("INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES (?, 'reschedule', ?)", key, milliseconds(at))
  end

  # Creates the tables from the output of `onceward schema --outbox`: in a migration, and after loading schema.rb.
  def self.install
    connection = ActiveRecord::Base.connection
    return if connection.table_exists?('outbox_meta')

    # `execute` would run only the first statement.
    connection.raw_connection.execute_batch(File.read("#{__dir__}/outbox.sql"))
  end

  def self.run(sql, *values)
    ActiveRecord::Base.connection.exec_query(ActiveRecord::Base.sanitize_sql_array([sql, *values]))
  end

  # A Date means its start in Time.zone.
  def self.milliseconds(time)
    time.in_time_zone.strftime('%s%L').to_i
  end

  private_class_method :run, :milliseconds
end
