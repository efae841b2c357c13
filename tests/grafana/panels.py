"""Builders for the panel types that the dashboards use."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, TypeAlias

from grafana_foundation_sdk.builders import (
    barchart,
    common,
    prometheus,
    stat,
    statetimeline,
    table,
    timeseries,
)
from grafana_foundation_sdk.builders import dashboard as build
from grafana_foundation_sdk.models import common as style
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models.prometheus import PromQueryFormat

if TYPE_CHECKING:
    from grafana_foundation_sdk.cog.builder import Builder

SOURCE = model.DataSourceRef(type_val="prometheus", uid="${datasource}")
MIN_INTERVAL = "1m"
"""The smallest distance between two points of a graph. It has to include at least one scrape."""
_LINKS = {
    "cluster": {
        "title": "Open the cluster's dashboard",
        "url": "/d/raftfleet-cluster?var-cluster=${__value.raw:percentencode}&${datasource:queryparam}&${__url_time_range}",
    },
    "report": {"title": "Open the run's report", "url": "${__value.raw}", "targetBlank": True},
}
"""The links in the cells of tables, by column."""
Targets: TypeAlias = "dict[str, str]"
"""PromQL queries, keyed by their legend format."""


def target(
    expression: str, legend: str, place: int, shape: PromQueryFormat = PromQueryFormat.TIME_SERIES
) -> prometheus.Dataquery:
    """Return a range query, or an instant query for the table format."""
    query = prometheus.Dataquery().expr(expression).legend_format(legend)
    query = query.ref_id(chr(ord("A") + place)).datasource(SOURCE).format(shape)
    return query.instant() if shape is PromQueryFormat.TABLE else query.range()


def _equipped(
    panel: Any,
    title: str,
    text: str,
    targets: Targets,
    size: tuple[int, int],
    *,
    instant: bool = False,
) -> Any:
    width, height = size
    panel = panel.title(title).description(text).datasource(SOURCE).span(width).height(height)
    for place, (legend, expression) in enumerate(targets.items()):
        query = target(expression, legend, place)
        panel = panel.with_target(query.instant() if instant else query)
    return panel.interval(MIN_INTERVAL)


def lines(
    title: str,
    text: str,
    targets: Targets,
    *,
    unit: str = "s",
    size: tuple[int, int] = (12, 8),
    dashed: str = "",
    logarithmic: bool = False,
) -> Builder[model.Panel]:
    """Return a time series panel. Series whose names match ``dashed`` are drawn dashed."""
    panel: timeseries.Panel = _equipped(timeseries.Panel(), title, text, targets, size)
    legend = common.VizLegendOptions().display_mode(style.LegendDisplayMode.LIST)
    legend = legend.placement(style.LegendPlacement.BOTTOM).show_legend(True)
    tooltip = common.VizTooltipOptions().mode(style.TooltipDisplayMode.MULTI)
    panel = panel.unit(unit).legend(legend).tooltip(tooltip).line_width(1)
    panel = panel.show_points(style.VisibilityMode.AUTO).line_interpolation(
        style.LineInterpolation.STEP_AFTER
    )
    scale = common.ScaleDistributionConfig().type(style.ScaleDistribution.LOG).log(10)
    panel = panel.scale_distribution(scale) if logarithmic else panel.min(0)
    if dashed:
        look = {"custom.lineStyle": {"fill": "dash", "dash": [8, 8]}, "custom.showPoints": "never"}
        values = [model.DynamicConfigValue(name, value) for name, value in look.items()]
        panel = panel.override_by_regexp(dashed, values)
    return panel


def states(
    title: str,
    text: str,
    targets: Targets,
    names: dict[int, tuple[str, str]],
    size: tuple[int, int] = (12, 8),
) -> Builder[model.Panel]:
    """Return a state timeline panel. ``names`` maps each value to its text and colour."""
    mapping = {str(value): model.ValueMappingResult(*look) for value, look in names.items()}
    panel: statetimeline.Panel = _equipped(statetimeline.Panel(), title, text, targets, size)
    panel = panel.mappings([model.ValueMap(mapping)]).merge_values(True).row_height(0.8)
    return panel.show_value(style.VisibilityMode.NEVER).fill_opacity(80)


def numbers(
    title: str,
    text: str,
    targets: Targets,
    *,
    unit: str = "s",
    size: tuple[int, int] = (8, 4),
    alarm: str = "",
) -> Builder[model.Panel]:
    """Return a stat panel that shows current values, in the colour ``alarm`` if they are at least 1."""
    panel: stat.Panel = _equipped(stat.Panel(), title, text, targets, size, instant=True)
    panel = panel.unit(unit).reduce_options(common.ReduceDataOptions().calcs(["lastNotNull"]))
    panel = panel.graph_mode(style.BigValueGraphMode.NONE)
    steps = [model.Threshold(None, "green"), model.Threshold(1, alarm or "green")]
    return panel.thresholds(
        build.ThresholdsConfig().mode(model.ThresholdsMode.ABSOLUTE).steps(steps)
    )


def rows(
    title: str,
    text: str,
    columns: dict[str, tuple[str, str]],
    named: dict[str, dict[str, str]],
    *,
    size: tuple[int, int] = (24, 7),
    red_above: dict[str, float] | None = None,
) -> Builder[model.Panel]:
    """Return a table panel.

    ``columns`` maps each column to its query and unit. A query without a unit contributes only
    its labels. ``named`` maps a column or label to the colours of its values. ``red_above``
    maps a column to the value at which its cells turn from green to red.
    """
    panel: table.Panel = _equipped(table.Panel(), title, text, {}, size)
    renamed, hidden = {}, {"Time": True}
    for place, (name, (expression, unit)) in enumerate(columns.items()):
        panel = panel.with_target(target(expression, name, place, PromQueryFormat.TABLE))
        field = f"Value #{chr(ord('A') + place)}" if len(columns) > 1 else "Value"
        if unit:
            renamed[field] = name
            panel = panel.override_by_name(name, [model.DynamicConfigValue("unit", unit)])
        else:
            hidden[field] = True
    for name, colours in named.items():
        panel = panel.override_by_name(name, _coloured(colours))
    for name, limit in (red_above or {}).items():
        steps = [{"color": "green", "value": None}, {"color": "red", "value": limit}]
        looks = {
            "thresholds": {"mode": "absolute", "steps": steps},
            "custom.cellOptions": {"type": "color-background"},
        }
        values = [model.DynamicConfigValue(key, value) for key, value in looks.items()]
        panel = panel.override_by_name(name, values)
    queries = " ".join(expression for expression, _ in columns.values())
    for name, link in _LINKS.items():
        if re.search(rf"by \([^)]*\b{name}\b", queries):
            panel = panel.override_by_name(name, [model.DynamicConfigValue("links", [link])])
    tidy = {"excludeByName": hidden, "renameByName": renamed, "indexByName": {}}
    panel = panel.with_transformation(model.DataTransformerConfig("merge", options={}))
    return panel.with_transformation(model.DataTransformerConfig("organize", options=tidy))


def matrix(
    title: str, text: str, expression: str, labels: tuple[str, str, str], colours: dict[str, str]
) -> Builder[model.Panel]:
    """Return a table of coloured texts. ``labels`` provide its rows, its columns and its cells."""
    panel: table.Panel = _equipped(table.Panel(), title, text, {}, (24, 10))
    panel = panel.with_target(target(expression, "", 0, PromQueryFormat.TABLE))
    options = dict(zip(("rowField", "columnField", "valueField"), labels, strict=True))
    panel = panel.with_transformation(
        model.DataTransformerConfig("groupingToMatrix", options=options)
    )
    return panel.override_by_regexp(".*", _coloured(colours))


def parts(
    title: str, text: str, expression: str, row: str, column: tuple[str, tuple[str, ...]]
) -> Builder[model.Panel]:
    """Return a stacked bar chart with one bar per value of the label ``row``."""
    label, order = column
    panel: barchart.Panel = _equipped(barchart.Panel(), title, text, {}, (12, 9))
    panel = panel.with_target(target(expression, "", 0, PromQueryFormat.TABLE))
    matrix = {"columnField": label, "rowField": row, "valueField": "Value", "emptyValue": "null"}
    first = f"{row}\\{label}"
    index = {name: place for place, name in enumerate((first, *order))}
    panel = panel.with_transformation(
        model.DataTransformerConfig("groupingToMatrix", options=matrix)
    )
    panel = panel.with_transformation(
        model.DataTransformerConfig("organize", options={"indexByName": index})
    )
    panel = panel.x_field(first).stacking(style.StackingMode.NORMAL).unit("s").fill_opacity(80)
    return panel.orientation(style.VizOrientation.HORIZONTAL)


def _coloured(colours: dict[str, str]) -> list[model.DynamicConfigValue]:
    mapping = {value: model.ValueMappingResult(value, colour) for value, colour in colours.items()}
    looks = {
        "mappings": [model.ValueMap(mapping)],
        "color": {"mode": "fixed", "fixedColor": "text"},
        "custom.cellOptions": {"type": "color-text"},
    }
    return [model.DynamicConfigValue(key, value) for key, value in looks.items()]


def row(title: str) -> build.Row:
    """Return a dashboard row, which is the heading of the panels that follow it."""
    return build.Row(title)
