using System.Reflection;
using Orleans.Concurrency;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>A production grain class and its Orleans attributes.</summary>
internal sealed class GrainClass(Type type)
{
    /// <summary>Idle time after which Orleans deactivates a grain, unless its class overrides it.</summary>
    private static readonly TimeSpan s_idleMax = TimeSpan.FromMinutes(15);

    private static readonly GrainClass[] All =
    [
        .. GrainAssemblies.Types.Where(static t => t.IsDefined(typeof(GrainTypeAttribute)))
            .Select(static t => new GrainClass(t)),
    ];

    private readonly ConstructorInfo _constructor = type.GetConstructors().Single();

    public GrainType Name { get; } = type.GetCustomAttribute<GrainTypeAttribute>()!.GetGrainType(null!, type);

    public bool IsReentrant { get; } = type.IsDefined(typeof(ReentrantAttribute));

    public TimeSpan IdleMax { get; } = type.GetCustomAttribute<CollectionAgeLimitAttribute>()?.AgeLimit ?? s_idleMax;

    public static GrainClass Of(Type contract) => Array.Find(All, c => c.Implements(contract))!;

    public static GrainClass Of(GrainType name) => Array.Find(All, c => c.Name == name)!;

    public Grain Create(Func<Type, object> find) =>
        (Grain)_constructor.Invoke(Array.ConvertAll(_constructor.GetParameters(), p => find(p.ParameterType)));

    private bool Implements(Type contract) => contract.IsAssignableFrom(type);
}
