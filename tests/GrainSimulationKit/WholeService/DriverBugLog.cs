using Microsoft.Extensions.Logging;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Fails the seed if a node logs a violation that the forkchoice gate prevented, or an illegal transition.</summary>
internal sealed class DriverBugLog<T>(ViolationLog violations) : ILogger<T>
{
    private const int ForkchoiceViolation = 3090;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        bool isIllegalTransition =
            exception is InvalidOperationException { Source: "OpSync.Sync" or "OpSync.Modules.Heads" or "OpSync.Modules.Fleet" };
        if (eventId.Id != ForkchoiceViolation && !isIllegalTransition) return;
        violations.Fail("Driver", "the driver broke an invariant", $"{formatter(state, exception)} {exception}");
    }
}
