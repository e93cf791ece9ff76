/* settings_alerts.h - the alerts that a config declares. */
#ifndef SETTINGS_SETTINGS_ALERTS_H
#define SETTINGS_SETTINGS_ALERTS_H

#include "config/settings/settings.h"
#include "metadata/model/alerts_core.h"

struct settings_alert {
    /* A NUL follows its texts. With state = "absent", its sql is null. */
    struct alert_rule rule;
    const char *file;
    int line;
};

#endif
