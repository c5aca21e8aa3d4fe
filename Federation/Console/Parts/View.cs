using Federation.WebConsole.Api;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;

namespace Federation.WebConsole.Parts;

/// <summary>
/// A part of a page. It loads its data and then renders once. If an API fails, only this part shows the reason, so the rest of a page still works while regions are
/// unreachable. The parts of a page load at the same time.
/// </summary>
public abstract class View : IComponent
{
    /// <summary>The rows of a list on one page.</summary>
    protected const int PageRows = 50;

    private RenderHandle _handle;

    [Inject]
    internal Visit Visit { get; set; } = null!;

    internal ApiClient Api => Visit.Api;

    public void Attach(RenderHandle renderHandle) => _handle = renderHandle;

    public async Task SetParametersAsync(ParameterView parameters)
    {
        parameters.SetParameterProperties(this);
        try
        {
            await LoadAsync();
        }
        catch (ApiException e) when (this is not Screen)
        {
            _handle.Render(builder =>
            {
                builder.OpenComponent<Failure>(0);
                builder.AddComponentParameter(1, nameof(Failure.Of), e);
                builder.CloseComponent();
            });
            return;
        }

        _handle.Render(BuildRenderTree);
    }

    protected virtual Task LoadAsync() => Task.CompletedTask;

    protected virtual void BuildRenderTree(RenderTreeBuilder builder)
    {
    }
}

/// <summary>A whole page. If it cannot load its data, <see cref="ConsoleSite"/> shows the reason in its place, with the API's status.</summary>
public abstract class Screen : View;
