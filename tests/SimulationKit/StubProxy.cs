using System.Reflection;

namespace OpSync.SimulationKit;

/// <summary>A stub for an interface of which a test needs only a few methods.</summary>
internal class StubProxy : DispatchProxy
{
    private Func<MethodInfo, object?[], object?> _answer = null!;

    /// <summary>Creates a stub that handles every call with the given function.</summary>
    public static T Of<T>(Func<MethodInfo, object?[], object?> answer)
        where T : class
    {
        T made = Create<T, StubProxy>();
        ((StubProxy)(object)made)._answer = answer;
        return made;
    }

    /// <summary>Creates a stub that forwards a call to the inner object when the function returns null.</summary>
    public static T Over<T>(T inner, Func<MethodInfo, object?[], object?> answer)
        where T : class =>
        Of<T>((method, args) => answer(method, args) ?? method.Invoke(inner, BindingFlags.DoNotWrapExceptions, null, args, null));

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _answer(targetMethod!, args ?? []);
}
