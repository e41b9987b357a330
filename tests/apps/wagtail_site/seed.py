"""Creates an administrator and an editor, each with a section of the site and pages in it."""

import os

from django.contrib.auth.models import Group, User
from wagtail.models import Page

home = Page.objects.get(depth=2)
ann = User.objects.create_superuser("ann", "ann@example.com", os.environ["PASSWORD"], first_name="Ann")
bob = User.objects.create_user("bob", "bob@example.com", os.environ["PASSWORD"], first_name="Bob")
bob.groups.add(Group.objects.get(name="Editors"))

# The pages get the IDs 3 to 6, and 7 to 9.
for owner, title, children in [(ann, "Apollo", ["Borealis", "Calypso", "Daphne"]), (bob, "Gemini", ["Helios", "Icarus"])]:
    section = home.add_child(instance=Page(title=title, owner=owner))
    for page in [section, *(section.add_child(instance=Page(title=child, owner=owner)) for child in children)]:
        page.save_revision(user=owner, log_action=True).publish()
