using System.Reflection;

namespace OpSync.SimulationKit;

/// <summary>The assemblies that declare grains: the core's, and those of the modules.</summary>
internal static class GrainAssemblies
{
    public static IReadOnlyList<string> Names { get; } =
        ["OpSync.Grains", "OpSync.Modules.Heads", "OpSync.Modules.State", "OpSync.Modules.Fleet", "OpSync.Modules.Health"];

    public static IEnumerable<Type> Types => Names.SelectMany(static name => Assembly.Load(name).GetTypes());
}
