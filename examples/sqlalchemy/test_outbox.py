import unittest

from sqlalchemy.orm import Session

import outbox
from database import Base, create_engine, create_outbox


class OutboxTest(unittest.TestCase):
    def setUp(self):
        self.session = self.enterContext(Session(create_engine("sqlite://")))
        Base.metadata.create_all(self.session.connection())
        create_outbox(self.session.connection())

    def test_a_repeat_returns_the_first_id(self):
        first, other, repeat = (outbox.enqueue(self.session, key, "ORDER", "010-1234-5678", "Ready.") for key in "ABA")
        self.assertEqual(repeat, first)
        self.assertNotEqual(other, first)
