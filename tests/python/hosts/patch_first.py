"""A configuration of gunicorn that patches the master too, before it preloads the site."""

from gevent import monkey

monkey.patch_all()
