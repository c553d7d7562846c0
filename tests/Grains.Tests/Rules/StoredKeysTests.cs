using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OpSync.Grains.Documents;
using OpSync.Grains.Peers;
using OpSync.Grains.Ranges;
using OpSync.Grains.Storing;
using OpSync.Libp2p.Identity;
using OpSync.Modules.Fleet;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using OpSync.Modules.Fleet.Restarts;
using OpSync.Modules.Heads;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Health;
using OpSync.Modules.Health.History;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.State;
using OpSync.Modules.State.Syncing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Rules;

/// <summary>Member names are the keys of stored documents, and unknown keys are ignored on reading. A renamed member would
/// therefore silently lose its stored value. To rename one, keep its key with <see cref="JsonPropertyNameAttribute"/>.</summary>
public sealed class StoredKeysTests
{
    /// <summary>The first segment of each path: the name of the grain state. Type names are not stored or recorded.</summary>
    private static readonly Dictionary<Type, string> Roots = new()
    {
        [typeof(ChainDocument)] = "chain",
        [typeof(ClusterDocument)] = "cluster",
        [typeof(HeadDocument)] = "heads",
        [typeof(HistoryDocument)] = "history",
        [typeof(NodeRegistryDocument)] = "nodebook",
        [typeof(NodeDocument)] = "node",
        [typeof(PairDocument)] = "pair",
        [typeof(PeerDocument)] = "peer",
        [typeof(PrunerDocument)] = "pruner",
        [typeof(RangeDocument)] = "range",
        [typeof(SealedDocument)] = "sealed",
        [typeof(StatesDocument)] = "states",
        [typeof(TargetsDocument)] = "targets",
        [typeof(FleetDocument)] = "turn",
        [typeof(HealthMonitorDocument)] = "watch",
    };

    private static readonly JsonSerializerContext[] Contexts =
    [
        CoreDocumentJson.Default, HeadsDocumentJson.Default, StateDocumentJson.Default, FleetDocumentJson.Default,
        HealthDocumentJson.Default,
    ];

    [Fact]
    public Task Recorded_keys_and_enum_values_still_exist() =>
        RecordedLines.AssertKeptAsync("stored-keys.txt", Roots.SelectMany(static r => Paths(r.Key, r.Value, null, [])));

    [Fact]
    public void Stored_keys_check_covers_every_document_type()
    {
        IEnumerable<Type> documents = Contexts.SelectMany(static c => c.GetType().GetCustomAttributesData())
            .Where(static a => a.AttributeType == typeof(JsonSerializableAttribute))
            .Select(static a => (Type)a.ConstructorArguments[0].Value!);

        Assert.Equal(documents.ToHashSet(), Roots.Keys.ToHashSet());
    }

    [Theory]
    [InlineData("3a1ee15b")]
    [InlineData("69b92daa")]
    [InlineData("a860ec58")]
    [InlineData("e7153fa0")]
    [InlineData("c0b8694a")]
    [InlineData("3ded59f2")]
    [InlineData("7b2cae0f")]
    [InlineData("20419d15a")]
    public void Documents_of_a_release_keep_every_value_when_read_and_written_again(string release)
    {
        string file = RepositoryRoot.Combine("tests", "Vectors", "released", release, "documents.txt");
        Assert.True(PeerIdentity.TryLoad(Path.ChangeExtension(file, "key"), out PeerIdentity? loaded, out _));
        using PeerIdentity identity = loaded;
        SecretBox box = new([identity.DeriveKey("opsync stored secrets")]);
        Assert.All(File.ReadLines(file).Select(static l => l.Split(' ', 4)), line =>
        {
            (string grain, string state) = ($"{line[0]}/{line[1]}", line[2]);
            Assert.True(box.TryDecrypt(grain, Encoding.UTF8.GetBytes(line[3]), out byte[]? json), $"Cannot decrypt {grain}.");
            JsonTypeInfo type = InfoOf(Roots.Single(r => r.Value == state).Key);

            JsonNode? written = JsonSerializer.SerializeToNode(JsonSerializer.Deserialize(json, type), type);

            // A key without a getter is migrated to another one, which the document's own tests check.
            JsonObject stored = JsonNode.Parse(json)!.AsObject();
            foreach (JsonPropertyInfo migrated in type.Properties.Where(IsMigrated)) stored.Remove(migrated.Name);
            Assert.Empty(Values(stored).Except(Values(written)));
        });
    }

    private static bool IsMigrated(JsonPropertyInfo key) => key is { Get: null, Set: not null };

    private static JsonTypeInfo InfoOf(Type type) => Contexts.Select(c => c.GetTypeInfo(type)).First(static i => i is not null)!;

    private static IEnumerable<string> Values(JsonNode? node) => node switch
    {
        null => [],
        JsonObject members => members.SelectMany(static m => Values(m.Value)),
        JsonArray items => items.SelectMany(Values),
        _ => [$"{node.GetPath()} = {node}"],
    };

    /// <summary>Returns the paths below a value: <c>.Key</c> for a property, <c>[]</c> for an item, <c>{}</c> for a dictionary
    /// value. Enum values include the member name, because a stored number must keep its meaning.</summary>
    private static IEnumerable<string> Paths(Type declared, string path, JsonConverter? converter, Type[] ancestors)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (type.IsEnum)
            return Enum.GetNames(type).Select(n => $"{path} = {Stored(declared, Enum.Parse(type, n), converter)} {n}");
        if (converter is not null || ancestors.Contains(type)) return [];
        JsonTypeInfo info = InfoOf(type);
        Type[] chain = [.. ancestors, type];
        return info.Kind switch
        {
            JsonTypeInfoKind.Object => info.Properties.Where(static p => p.Get is not null || IsMigrated(p)).SelectMany(
                p => Paths(p.PropertyType, $"{path}.{p.Name}", p.CustomConverter, chain).Prepend($"{path}.{p.Name}")),
            JsonTypeInfoKind.Enumerable => Paths(info.ElementType!, $"{path}[]", null, chain),
            JsonTypeInfoKind.Dictionary => Paths(info.ElementType!, $"{path}{{}}", null, chain)
                .Concat(info.KeyType!.IsEnum ? Enum.GetNames(info.KeyType).Select(n => $"{path}{{{n}}}") : []),
            _ => [],
        };
    }

    private static string Stored(Type type, object value, JsonConverter? converter)
    {
        JsonSerializerOptions options = new(InfoOf(type).Options);
        if (converter is not null) options.Converters.Add(converter);
        return JsonSerializer.Serialize(value, options.GetTypeInfo(type));
    }
}
