if SASL
server_sasl_sources = \
	server/sasl/exchange.c server/sasl/exchange.h \
	server/sasl/principal.c server/sasl/principal.h \
	server/sasl/sasl.c server/sasl/sasl.h \
	server/sasl/secret.c server/sasl/secret.h \
	server/sasl/ticket.c server/sasl/ticket.h
else
server_sasl_sources = server/sasl/disabled.c
endif
EXTRA_DIST += server/sasl/README
