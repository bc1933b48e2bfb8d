server_web_sources = \
	server/web/api_access.c server/web/api_access.h \
	server/web/web.c server/web/web.h \
	server/web/web_connect.c server/web/web_connect.h
EXTRA_DIST += server/web/README
