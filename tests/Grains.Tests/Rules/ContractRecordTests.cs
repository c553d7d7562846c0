using System.Globalization;
using System.Reflection;
using OpSync.Contracts.Storing;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Orleans.CodeGeneration;
using Orleans.Metadata;
using Xunit;

namespace OpSync.Grains.Tests.Rules;

/// <summary>
/// Messages may be extended but never changed, because silos of two versions communicate during a rolling upgrade. The released
/// contract is recorded next to this file. OPSYNC_WRITE_DOCS=1 adds new lines. The line of a member that the previous release
/// no longer uses gets the prefix "retired".
/// </summary>
public sealed class ContractRecordTests
{
    private static readonly string s_path = RepositoryRoot.Combine("tests", "Grains.Tests", "Rules", "contracts.txt");

    /// <summary>All types of the assemblies whose types cross grain boundaries.</summary>
    private static readonly Type[] Application =
    [
        .. typeof(StateBlob).Assembly.GetTypes(), .. GrainAssemblies.Types,
        typeof(FetchOutcome), typeof(RefusalReason), typeof(ReceiptsFault)
    ];

    /// <summary>
    /// Without a version, a new caller can reach an old activation. Without an explicit grain type, a renamed class loses its
    /// state.
    /// </summary>
    [Fact]
    public void Every_grain_has_the_attributes_that_a_rolling_upgrade_needs()
    {
        Type[] interfaces = [.. Application.Where(ContractRecord.IsGrainInterface)];
        Type[] classes = [.. Application.Where(
            t => t is { IsClass: true, IsAbstract: false } && typeof(IGrainBase).IsAssignableFrom(t))];

        Assert.True(interfaces.Length >= 7 && classes.Length >= 7, "The grains were not found.");
        Assert.DoesNotContain(
            interfaces,
            t => !t.IsDefined(typeof(VersionAttribute), inherit: false) || !t.IsDefined(typeof(AliasAttribute), inherit: false));
        Assert.DoesNotContain(classes, t => !t.IsDefined(typeof(GrainTypeAttribute), inherit: false));
    }

    /// <summary>
    /// If a class has moved between two releases, Orleans finds two candidates for its interfaces in a mixed cluster. It selects
    /// one only if the interface is named after the class, or names the grain type.
    /// </summary>
    [Fact]
    public void Interface_that_is_not_named_after_its_grain_names_the_grain_type()
    {
        IEnumerable<string> ambiguous =
            from grain in Application
            where grain.IsDefined(typeof(GrainTypeAttribute), inherit: false)
            from contract in grain.GetInterfaces().Intersect(Application)
            where ContractRecord.IsGrainInterface(contract) && contract.Name != $"I{grain.Name}"
            where FirstArgumentOf<DefaultGrainTypeAttribute>(contract) != FirstArgumentOf<GrainTypeAttribute>(grain)
            select contract.Name;

        Assert.Empty(ambiguous);

        static string? FirstArgumentOf<T>(Type type) =>
            (string?)type.CustomAttributes.SingleOrDefault(a => a.AttributeType == typeof(T))?.ConstructorArguments[0].Value;
    }

    [Fact]
    public async Task Contracts_change_only_by_additions()
    {
        string[] now = ContractRecord.Of(Application);
        string[] recorded = await File.ReadAllLinesAsync(s_path, TestContext.Current.CancellationToken);
        Assert.Equal([], ContractRecord.Breaks(recorded, now));
        string[] additions = ContractRecord.Additions(recorded, now);
        if (additions.Length == 0) return;
        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") != "1")
            Assert.Fail($"New, and to be recorded by a run with OPSYNC_WRITE_DOCS=1:\n{string.Join('\n', additions)}");
        await File.WriteAllLinesAsync(
            s_path, recorded.Concat(additions).Order(StringComparer.Ordinal), TestContext.Current.CancellationToken);
    }

    /// <summary>
    /// During a rolling upgrade, a call that an old silo does not support must be routed to a new silo. Orleans does so only if
    /// the interface has a higher version than the released one. OPSYNC_WRITE_DOCS=1 records the calls if their file is absent.
    /// </summary>
    [Fact]
    public async Task Interface_with_a_new_call_has_a_higher_version()
    {
        Dictionary<string, Type> interfaces =
            Application.Where(ContractRecord.IsGrainInterface).ToDictionary(
                static t => t.GetCustomAttribute<AliasAttribute>()!.Alias);
        string path = Path.Combine(Path.GetDirectoryName(s_path)!, "released-calls.txt");
        if (!File.Exists(path) && Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
        {
            IEnumerable<string> lines = interfaces.Select(
                static i => $"{i.Key} {VersionOf(i.Value)} {string.Join(' ', CallsOf(i.Value))}");
            await File.WriteAllLinesAsync(path, lines.Order(StringComparer.Ordinal), TestContext.Current.CancellationToken);
        }

        foreach (string line in await File.ReadAllLinesAsync(path, TestContext.Current.CancellationToken))
        {
            string[] words = line.Split(' ');
            Type type = interfaces[words[0]];
            int version = int.Parse(words[1], CultureInfo.InvariantCulture);
            string[] added = [.. CallsOf(type).Except(words[2..])];
            Assert.True(
                added.Length == 0 || VersionOf(type) > version,
                $"{type.Name} needs a higher [Version] than {version}, which lacks {string.Join(", ", added)}.");
        }

        static int VersionOf(Type type) => type.GetCustomAttribute<VersionAttribute>()!.Version;

        static IEnumerable<string> CallsOf(Type type) =>
            type.GetMethods().Select(static m => m.GetCustomAttribute<AliasAttribute>()!.Alias).Order(StringComparer.Ordinal);
    }

    [Theory]
    [InlineData("m 000 = Int32", "m 000 = Int32\nm 001 = String")]
    [InlineData("m 000 = Int32\nretired m 001 = String", "m 000 = Int32")]
    public void Contract_check_accepts_added_members_and_the_removal_of_retired_ones(string recorded, string now) =>
        Assert.Empty(ContractRecord.Breaks(recorded.Split('\n'), now.Split('\n')));

    [Theory]
    [InlineData("m 000 = Int32", "m 000 = Int64")]
    [InlineData("m 000 = Int32", "m 001 = Int32")]
    [InlineData("m 000 = Int32", "n 000 = Int32")]
    [InlineData("retired m 001 = String", "m 001 = String")]
    [InlineData("retired m 001 = String", "m 001 = Int32")]
    [InlineData("IG call = (Int32) Task", "IG call = (Int64) Task")]
    public void Contract_check_detects_changed_types_ids_or_aliases_and_reuse_of_retired_ids(string recorded, string now) =>
        Assert.Single(ContractRecord.Breaks(recorded.Split('\n'), now.Split('\n')));
}
