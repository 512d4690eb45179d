#include "api/ui.h"

#include <string.h>

#include "api/route.h"
#include "base/attr.h"
#include "base/embed.h"
#include "base/text.h"

#define SCRIPT "text/javascript; charset=utf-8"

EMBED(ui_index_html, "api/ui/index.html");
EMBED(ui_style_css, "api/ui/style.css");
EMBED(ui_icon_svg, "api/ui/icon.svg");
EMBED(ui_dom_js, "api/ui/dom.js");
EMBED(ui_events_js, "api/ui/events.js");
EMBED(ui_forecast_js, "api/ui/forecast.js");
EMBED(ui_format_js, "api/ui/format.js");
EMBED(ui_main_js, "api/ui/main.js");
EMBED(ui_nodes_js, "api/ui/nodes.js");
EMBED(ui_plot_js, "api/ui/plot.js");
EMBED(ui_problems_js, "api/ui/problems.js");
EMBED(ui_verdict_js, "api/ui/verdict.js");
EMBED(ui_views_js, "api/ui/views.js");
EMBED(ui_work_js, "api/ui/work.js");

static const struct ui_file files[] = {
    {"index.html",  "text/html; charset=utf-8", ui_index_html },
    {"style.css",   "text/css; charset=utf-8",  ui_style_css  },
    {"icon.svg",    "image/svg+xml",            ui_icon_svg   },
    {"dom.js",      SCRIPT,                     ui_dom_js     },
    {"events.js",   SCRIPT,                     ui_events_js  },
    {"forecast.js", SCRIPT,                     ui_forecast_js},
    {"format.js",   SCRIPT,                     ui_format_js  },
    {"main.js",     SCRIPT,                     ui_main_js    },
    {"nodes.js",    SCRIPT,                     ui_nodes_js   },
    {"plot.js",     SCRIPT,                     ui_plot_js    },
    {"problems.js", SCRIPT,                     ui_problems_js},
    {"verdict.js",  SCRIPT,                     ui_verdict_js },
    {"views.js",    SCRIPT,                     ui_views_js   },
    {"work.js",     SCRIPT,                     ui_work_js    },
};

const struct ui_file *ui_find(const char *path)
{
    if (route_rest(path)[0] == '\0') {
        return &files[0];
    }
    for (size_t i = 1; i < ARRAY_SIZE(files); i++) {
        if (text_equal(strrchr(path, '/') + 1, files[i].name)) {
            return &files[i];
        }
    }
    return NULL;
}
