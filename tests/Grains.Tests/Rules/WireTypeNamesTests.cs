using System.Reflection;
using OpSync.SimulationKit;
using OpSync.Sync.Fetching;
using Xunit;

namespace OpSync.Grains.Tests.Rules;

/// <summary>Orleans sends exceptions and unaliased result types by their CLR names. During a rolling upgrade, the other version
/// can read them only if name, namespace and assembly are unchanged.</summary>
public sealed class WireTypeNamesTests
{
    /// <summary>Assemblies whose exceptions can leave a grain.</summary>
    private static readonly string[] Assemblies =
    [
        "OpSync.Codec", "OpSync.Contracts", "OpSync.Devp2p", "OpSync.Libp2p", "OpSync.Model", "OpSync.Storage", "OpSync.Sync",
        .. GrainAssemblies.Names,
    ];

    /// <summary>Exceptions that are caught before any grain call returns.</summary>
    private static readonly Type[] CaughtLocally = [typeof(MemoryBudgetExceededException)];

    [Fact]
    public Task Unaliased_result_types_and_exceptions_keep_their_full_names()
    {
        Type[] types = [.. Assemblies.SelectMany(static name => Assembly.Load(name).GetTypes())];
        IEnumerable<Type> results = types.Where(ContractRecord.IsGrainInterface).SelectMany(static t => t.GetMethods())
            .SelectMany(static m => Parts(m.ReturnType))
            .Where(t => types.Contains(t) && !t.IsDefined(typeof(AliasAttribute), inherit: false));
        IEnumerable<Type> exceptions = types.Where(static t => t.IsAssignableTo(typeof(Exception))).Except(CaughtLocally);

        return RecordedLines.AssertKeptAsync(
            "wire-types.txt", results.Concat(exceptions).Select(static t => $"{t.FullName}, {t.Assembly.GetName().Name}"));
    }

    private static IEnumerable<Type> Parts(Type type) =>
        type.IsArray ? Parts(type.GetElementType()!) : type.GenericTypeArguments.SelectMany(Parts).Append(type);
}
