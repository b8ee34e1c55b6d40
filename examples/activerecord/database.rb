# frozen_string_literal: true

# In Rails, these settings belong in config/database.yml and an initializer.
require 'active_record'
require 'active_record/connection_adapters/sqlite3_adapter'

ActiveRecord::Base.establish_connection({ adapter: 'sqlite3', database: ENV.fetch('DATABASE', 'app.db'), timeout: 30_000 })

# schema.rb cannot describe triggers, so loading it would create a broken outbox.
ActiveRecord::SchemaDumper.ignore_tables += %w[outbox outbox_conflict outbox_meta outbox_request]

# The agent also writes to this file. A deferred transaction that has read cannot wait for the write lock.
module ImmediateTransactions
  def transaction(mode = :immediate)
    super
  end
end
SQLite3::Database.prepend(ImmediateTransactions)
