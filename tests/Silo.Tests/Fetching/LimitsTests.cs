using System.Reflection;
using System.Xml.Linq;
using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.Libp2p.Noise;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Yamux;
using OpSync.Silo.Fetching;
using OpSync.Silo.Serving;
using OpSync.Sync.Peers;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Every limit has XML documentation, because docs/guide/monitoring.md relies on it for details.</summary>
public sealed class LimitsTests
{
    private static readonly Type[] Options =
    [
        typeof(SwarmOptions), typeof(YamuxOptions), typeof(NoiseOptions),
        typeof(ServeOptions), typeof(BulkOptions), typeof(PeerLinkOptions),
        typeof(PeerPolicyOptions), typeof(BlocklistOptions), typeof(GatewayLimits), typeof(RpcLimits),
    ];

    [Fact]
    public void Every_numeric_and_duration_option_has_a_description()
    {
        (string Name, string Text)[] limits = [.. Options.SelectMany(Describe)];
        Assert.True(limits.Length > 60, $"only {limits.Length} limits were found");
        Assert.DoesNotContain(limits, static l => l.Text.Length < 15);
    }

    private static IEnumerable<(string Name, string Text)> Describe(Type options)
    {
        Dictionary<string, string> texts = XDocument.Load(Path.ChangeExtension(options.Assembly.Location, ".xml"))
            .Descendants("member")
            .ToDictionary(static m => m.Attribute("name")!.Value, static m => m.Element("summary")?.Value.Trim() ?? "");
        return options.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(static p => p.PropertyType == typeof(int) || p.PropertyType == typeof(long)
                || p.PropertyType == typeof(double) || p.PropertyType == typeof(TimeSpan))
            .Select(p => (p.Name, texts.GetValueOrDefault($"P:{options.FullName}.{p.Name}", "")));
    }
}
