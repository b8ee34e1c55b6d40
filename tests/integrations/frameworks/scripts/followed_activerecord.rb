# frozen_string_literal: true

# The commands of followed.rs, for ActiveRecord.
require 'active_record'
require_relative 'activerecord_model'

ActiveRecord::Base.establish_connection({ adapter: 'sqlite3', database: 'app.db', timeout: 5000 }) # as `rails new` writes it
CONTENT = { kind: 'K', recipient: '01000000001', payload: { text: "It's 100% 준비" } }.freeze
command, prefix = ARGV

case command
when 'migrate'
  CreateOncewardLog.migrate(:up)
  # A new installation loads schema.rb instead of running the migrations.
  File.open('schema.rb', 'w') { |file| ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, file) }
  load './schema.rb'
when 'alter'
  ActiveRecord::Migration.add_column :onceward_log, :priority, :integer
  ActiveRecord::Migration.change_column_null :onceward_log, :dedup_key, false # copies the table, without AUTOINCREMENT
  ActiveRecord::Migration.change_column :onceward_log, :id, :primary_key
when 'scenario'
  Time.zone = 'Asia/Seoul'
  times = { 'later' => Date.new(2099, 1, 1), 'moved' => DateTime.now + 1, 'cancelled' => 1.hour.from_now.to_i * 1000 }
  OncewardLog.transaction do
    OncewardLog.create!(dedup_key: 'rolled back', **CONTENT)
    raise ActiveRecord::Rollback
  end
  %w[sent sent later moved cancelled].each do |key|
    OncewardLog.create!(dedup_key: prefix + key, not_before_ms: times[key], **CONTENT)
  end
  offer = { message_class: 'ADVERTISING', not_before_ms: Date.new(2099, 1, 1), expires_at_ms: Date.new(2099, 1, 2) }
  stored = OncewardLog.create!(dedup_key: "#{prefix}offer", **offer, **CONTENT).reload
  abort 'the class cannot be read back' unless stored.message_class == 'ADVERTISING'
  OncewardLog.create!(dedup_key: "#{prefix}moved", action: 'reschedule', not_before_ms: Time.current)
  OncewardLog.create!(dedup_key: "#{prefix}cancelled", action: 'cancel')
else
  abort "unknown command #{command}"
end
