// Adds the style sheet that the thresholds and the destinations share.

import { el } from "./dom.js";

document.head.append(el("link", { rel: "stylesheet", href: "/web/energy-alerts.css" }));
