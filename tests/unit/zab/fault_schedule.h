/* Random fault schedules for a test network. A schedule consists of rounds of
 * faults. Before about half of the rounds, all faults are repaired and the
 * servers get some time to recover. */
#ifndef CORRAL_TESTS_UNIT_ZAB_FAULT_SCHEDULE_H
#define CORRAL_TESTS_UNIT_ZAB_FAULT_SCHEDULE_H

#include "tests/unit/zab/net.h"

void faults_inject(struct net *net, unsigned rounds, unsigned events);
/* Starts and connects all servers, and restarts those that have resigned. */
void faults_repair(struct net *net);

/* Checks a property of a complete run. Returns how many cases it checked. */
typedef size_t (*faults_property_fn)(const struct net *net);
/* Checks the property in a series of runs with faults. Fails if it applied to
 * fewer than `least` cases in total. */
void faults_check_property(faults_property_fn property, size_t least);

#endif
