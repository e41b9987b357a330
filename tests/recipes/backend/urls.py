"""The server of all apps. The cookie `app` selects a build, and the test adds the recipes' views.py and tokens.py."""

from pathlib import Path

from django.contrib import auth
from django.contrib.auth.decorators import login_not_required, login_required
from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponse, HttpResponseBase, HttpResponseRedirect
from django.urls import path, re_path
from django.views.static import serve

from .views import token_view

CONTROLS = """
<a href="/">Home</a> <a href="/reports">Reports</a>
<form method="post" action="/session"><input name="user" aria-label="User ID"><button>Sign in</button></form>
<form method="post" action="/session"><button>Sign out</button></form>
<button type="button" data-engage-request="feedback">Feedback</button>
"""


@login_not_required
def change_user(request: HttpRequest) -> HttpResponse:
    user_id = request.POST.get("user")
    if user_id:
        auth.login(request, User.objects.create(pk=int(user_id), username=user_id))
    else:
        auth.logout(request)
    return HttpResponseRedirect("/" if user_id else "/login", status=303)


@login_not_required
def serve_app(request: HttpRequest) -> HttpResponseBase:
    folder = Path("apps", request.COOKIES["app"], "dist")
    if request.path.endswith(".js"):
        return serve(request, request.path, folder)
    title = {"/": f"Hello, {request.user.pk}", "/reports": "Reports"}.get(request.path, "Signed out")
    return HttpResponse((folder / "index.html").read_text().replace("<!--page-->", f"<h1>{title}</h1>{CONTROLS}"))


urlpatterns = [
    path("engage-token", token_view),
    path("redirecting-token", login_required(token_view)),
    path("session", change_user),
    re_path("", serve_app),
]
