using System.Globalization;
using OpSync.Cli.Diagnostics;
using OpSync.Codec.OpStack;

namespace OpSync.Cli.Tests.Help;

/// <summary>Renders docs/reference/networks.md, with one section for the networks that need the same programs.</summary>
internal static class NetworksPage
{
    public const string Again = "OPSYNC_WRITE_DOCS=1 dotnet test -c Release tests/Cli.Tests --filter NetworksPage";

    private static readonly Hardfork[] BeforeKarst = [Of(Fork.Isthmus), Of(Fork.Jovian)];

    /// <summary>Lagoon has its time of day, because operators must change their setup before it.</summary>
    private static readonly Hardfork[] UpToLagoon =
        [.. BeforeKarst, Of(Fork.Karst), Of(Fork.Lagoon) with { Format = "yyyy-MM-dd HH:mm:ss" }];

    /// <summary>A network belongs to the first section that matches it.</summary>
    private static readonly Section[] Sections =
    [
        new(
            "With interop", static c => Networks.InteropTime(c) is not null, UpToLagoon,
            "From [Lagoon](../guide/maintain.md#checklist-for-lagoon) on, the trusted source must be op-supernode v1.2.0 or "
                + $"later, or an op-node that follows one. The execution client is op-reth v{MinimumVersions.OpReth} or later."),
        new(
            "With Lagoon, without interop", static c => c.Forks[Fork.Lagoon] is not null, UpToLagoon,
            $"The source is op-node v{MinimumVersions.OpNode} or later, "
                + $"and the client op-reth v{MinimumVersions.OpReth} or later."),
        new(
            "Base", static c => c.IsBaseChain,
            [
                .. BeforeKarst, new("Azul", static c => c.BaseForks.Azul), new("Beryl", static c => c.BaseForks.Beryl),
                new("Cobalt", static c => c.BaseForks.Cobalt), new("Denim", static c => c.DenimTime),
            ],
            "The source is base-consensus, and the client base-reth-node. op-node cannot follow Base. Base's Docker Compose file "
                + "publishes the source's RPC on port 7545. To let OpSync drive the client, publish the Engine API port too."),
        new(
            "With Karst", static c => c.Forks[Fork.Karst] is not null, [.. BeforeKarst, Of(Fork.Karst)],
            "The source is op-node or kona-node, and the client op-reth, or the chain's own builds. "
                + "op-geth cannot follow a chain past Karst."),
        new("Others", static _ => true, BeforeKarst, "The same programs apply, and op-geth too."),
    ];

    /// <summary>The built-in networks, by name.</summary>
    public static IReadOnlyList<(string Name, ChainSpec Chain)> All { get; } =
    [
        .. SuperchainRegistry.Names.Order(StringComparer.Ordinal).Select(static name =>
            (name, SuperchainRegistry.TryGet(name, out ChainSpec? chain, out _) ? chain : throw new KeyNotFoundException(name))),
    ];

    public static string Render() =>
        $"# Built-in networks\n\n<!-- Generated: {Again} -->\n\n"
        + "These values of `chains[].network` come from the Superchain registry (MIT License) and from Base. "
        + "Hardfork dates are in UTC, and `optimism_rollupConfig` also returns the earlier ones.\n"
        + "OpSync warns at startup if a date is missing (-), or if the network has left the registry (†). "
        + "If a newer hardfork has activated, [use a rollup file](../guide/chains.md#add-a-built-in-or-custom-chain).\n"
        + string.Concat(Sections.Select(Render));

    /// <summary>Networks with the same dates share a row.</summary>
    private static string Render(Section section)
    {
        IEnumerable<string> rows =
            from network in All
            where Sections.First(s => s.Matches(network.Chain)) == section
            let mark = SuperchainRegistry.IsRemovedFromRegistry(network.Name) ? "†" : ""
            let dates = string.Join(" | ", section.Hardforks.Select(h => DateOf(h, network.Chain)))
            group $"`{network.Name}`{mark} ({network.Chain.ChainId})" by dates into row
            select $"| {string.Join(", ", row)} | {row.Key} |\n";
        return $"\n## {section.Title}\n\n{section.Programs}\n\n"
            + $"| Network (chain ID) | {string.Join(" | ", section.Hardforks.Select(static h => h.Name))} |\n"
            + $"|---|{string.Concat(section.Hardforks.Select(static _ => "---|"))}\n"
            + string.Concat(rows);
    }

    private static string DateOf(Hardfork hardfork, ChainSpec chain) => hardfork.TimeOf(chain) switch
    {
        null => "-",
        { } time when time <= chain.GenesisTime => "genesis",
        { } time => DateTimeOffset.FromUnixTimeSeconds((long)time).ToString(hardfork.Format, CultureInfo.InvariantCulture),
    };

    private static Hardfork Of(Fork fork) => new($"{fork}", chain => chain.Forks[fork]);

    private sealed record Hardfork(string Name, Func<ChainSpec, ulong?> TimeOf, string Format = "yyyy-MM-dd");

    private sealed record Section(string Title, Func<ChainSpec, bool> Matches, Hardfork[] Hardforks, string Programs);
}
