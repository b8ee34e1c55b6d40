from django.db import migrations, models


class Migration(migrations.Migration):
    initial = True
    operations = [
        migrations.CreateModel(
            "Appointment",
            [
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("phone", models.TextField()),
                ("starts_at", models.DateTimeField()),
            ],
        ),
        migrations.CreateModel(
            "MessageEvent",
            [
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("event_id", models.TextField(unique=True)),
                ("dedup_key", models.TextField(db_index=True)),
                ("status", models.TextField()),
            ],
        ),
    ]
