# frozen_string_literal: true

# The scenario of recipes.rs, for ActiveRecord.
require_relative 'database'
require_relative 'outbox'

ActiveRecord::Base.transaction do
  ActiveRecord::Base.connection.select_value('SELECT 1')
  raise 'the transaction is deferred' if system('sqlite3', 'app.db', 'BEGIN IMMEDIATE', err: File::NULL)

  Outbox.enqueue('rolled back', 'K', '01000000001', "It's 100% 준비")
  raise ActiveRecord::Rollback
end
ActiveRecord::Base.transaction do
  %w[sent sent later moved cancelled].each do |key|
    Outbox.enqueue(key, 'K', '01000000001', "It's 100% 준비", at: key == 'sent' ? nil : Time.now + 86_400)
  end
  Outbox.reschedule('moved', Time.now)
  Outbox.cancel('cancelled')
end
