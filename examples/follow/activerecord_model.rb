# frozen_string_literal: true

# In Rails, this belongs in db/migrate. ActiveRecord 6.1 drops AUTOINCREMENT when it changes or removes a column,
# so end such a migration with `change_column :onceward_log, :id, :primary_key`.
class CreateOncewardLog < ActiveRecord::Migration[6.1]
  def change
    create_table :onceward_log do |t|
      t.bigint :created_at_ms, :not_before_ms
      t.text :dedup_key, :kind, :recipient, :action
      t.json :payload
    end
  end
end

# In Rails, this belongs in app/models.
class OncewardLog < ActiveRecord::Base
  self.table_name = 'onceward_log'
  attribute :created_at_ms, default: -> { (Time.now.to_r * 1000).to_i }
end
